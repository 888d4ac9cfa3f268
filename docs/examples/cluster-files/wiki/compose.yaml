services:
  wiki:
    image: docker.io/dokuwiki/dokuwiki:stable
    ports: ["80:8080"]
    volumes: [pages:/storage]
volumes:
  pages:
